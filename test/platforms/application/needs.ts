/** Like a real application, this one does not start without a variable of its own, and writes a file. */
import { writeFileSync } from 'node:fs';

const file = process.env['LEDGER_FILE'];
if (file === undefined) throw new Error('LEDGER_FILE is not set.');
writeFileSync(file, `started at ${new Date().toISOString()}\n`);
