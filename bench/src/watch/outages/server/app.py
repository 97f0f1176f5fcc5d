# The billing app of the outages' server. Each worker keeps one connection. A fault edits this text.
import os

import psycopg2
import redis
from flask import Flask, redirect, request

app = Flask(__name__)
queue = redis.Redis.from_url(os.environ["REDIS_URL"])
connection = None


def query(text, *values):
    global connection
    if connection is None or connection.closed:
        connection = psycopg2.connect("")
        connection.autocommit = True
    with connection.cursor() as cursor:
        cursor.execute(text, values)
        return cursor.fetchall()


@app.before_request
def require_https():
    if not request.is_secure and request.path != "/health":
        return redirect(request.url.replace("http:", "https:", 1), 301)


@app.get("/health")
def health():
    query("SELECT 1")
    queue.ping()
    return "ok"


@app.get("/search")
def search():
    return {"orders": query("SELECT id, payment FROM orders WHERE id = %s", request.args.get("q", type=int))}


@app.post("/orders")
def order():
    [(number,)] = query("INSERT INTO orders (payment) VALUES (%s) RETURNING id", os.urandom(16).hex())
    queue.xadd("mails", {"order": number})
    return {"id": number}
