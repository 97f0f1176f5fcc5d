// Makes each request of the web server of deploy-site.mjs write a row through the proxy, into the column of its version's migration.
// A switchover ends the open connections, so it tries again as the manual asks of clients, and notes each error in a shared file.
const { appendFileSync } = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { Pool } = require('pg');

const TRIES = 20;
const note = ({ message }) => appendFileSync('/mnt/database-errors', `${new Date().toISOString()} ${message}\n`);
const pool = new Pool({ max: 4 }).on('error', note);

module.exports = async ({ url }) => {
  for (let tries = 1; url !== '/health'; tries++, await sleep(100)) {
    try {
      return await pool.query(`insert into visits ("${process.env.VERSION}") values (1)`);
    } catch (error) {
      note(error);
      if (tries === TRIES) throw error;
    }
  }
};
