import { createProvider } from './provider.js';

createProvider(console.log).listen(Number(process.env['PROVIDER_PORT'] ?? 4000), '127.0.0.1');
