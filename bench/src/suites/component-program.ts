// This is the smallest possible server. It answers with its pid.
import { createServer } from 'node:http';

createServer((_, response) => void response.end(`${process.pid}`)).listen(Number(process.env.PORT), '127.0.0.1');
