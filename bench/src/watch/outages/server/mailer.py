# The worker of the outages' server. It has no port, and sends one mail for each order in a stream.
import logging
import os
import time
from urllib.request import urlopen

import redis

logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
queue = redis.Redis.from_url(os.environ["REDIS_URL"], decode_responses=True)
if not queue.exists("mails") or not queue.xinfo_groups("mails"):
    queue.xgroup_create("mails", "senders", id="0", mkstream=True)

logging.info("ready for jobs")
while True:
    try:
        for _, jobs in queue.xreadgroup("senders", "first", {"mails": ">"}, block=5000, noack=True):
            for key, job in jobs:
                with urlopen("http://mail.example/send", job["order"].encode(), timeout=10) as response:
                    response.read()
                queue.xdel("mails", key)
                logging.info("sent the confirmation of order %s", job["order"])
    except (redis.RedisError, OSError) as error:
        logging.error("job failed: %s", error)
        time.sleep(1)
