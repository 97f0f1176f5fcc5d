// Brings the schema up to date. Reknit runs it before the application, and again when `reknit apply` finds this file changed.
import { readFile } from 'node:fs/promises';
import pg from 'pg';

const database = new pg.Client(JSON.parse(await readFile('app.json', 'utf8')).postgres);
await database.connect();
await database.query('CREATE TABLE IF NOT EXISTS orders (id text PRIMARY KEY)');
await database.end();
