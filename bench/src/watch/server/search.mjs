// The container of the benchmark's server that nginx calls.
import { createServer } from 'node:http';
import pg from 'pg';

const database = new pg.Pool().on('error', (error) => console.error('idle database connection lost:', error.message));

createServer(async (request, response) => {
  try {
    const word = new URL(request.url, 'http://search').searchParams.get('q');
    const { rows } = await database.query('SELECT id, name FROM products WHERE strpos(name, $1) > 0 LIMIT 10', [word]);
    response.end(JSON.stringify(rows));
  } catch (error) {
    console.error(`${request.method} ${request.url} failed:`, error);
    response.writeHead(500).end('Internal Server Error');
  }
}).listen(8080, () => console.log('listening on port 8080'));
