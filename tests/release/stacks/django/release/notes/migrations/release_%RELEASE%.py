from django.db import migrations


class Migration(migrations.Migration):
    operations = [
        migrations.RunSQL("create table if not exists notes (title text)"),
        migrations.RunSQL("create view notes_%RELEASE% as select title from notes"),
    ]
