"""A list of notes. The web server queues each new one, and the worker stores it."""
import os

from celery import Celery
from django.core.wsgi import get_wsgi_application
from django.db import connection
from django.http import HttpResponse, JsonResponse
from django.urls import path

os.environ["DJANGO_SETTINGS_MODULE"] = "notes.settings"
application = get_wsgi_application()
app = Celery(broker="redis://127.0.0.1:%REDIS%/0")


@app.task
def store(title):
    with connection.cursor() as cursor:
        cursor.execute("insert into notes (title) values (%s)", [title])


def notes(request):
    if request.method == "POST":
        store.delay(request.body.decode())
    with connection.cursor() as cursor:
        # Only the migration of this release makes that view.
        cursor.execute("select title from notes_%RELEASE%")
        return JsonResponse([title for (title,) in cursor], safe=False)


urlpatterns = [path("", lambda request: HttpResponse("release %RELEASE%")), path("notes", notes)]
