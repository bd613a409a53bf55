/**
 * The page as a single document without external resources: HTML, style and bundled scripts. Its security
 * policy only allows this style, this script, and requests to its own node.
 */
import { createHash } from 'node:crypto';
import type { HttpResponse } from '../http/http.js';
// `npm run build` makes this file from the folder `client`.
import { SCRIPT, STYLE } from './bundle.generated.js';

interface Page {
  readonly document: string;
  readonly policy: string;
}

let made: Page | undefined;

export function sendPage(response: HttpResponse, status: number): void {
  made ??= makePage();
  response.header('Content-Type', 'text/html; charset=utf-8');
  response.header('Content-Security-Policy', made.policy);
  response.header('Cache-Control', 'no-store');
  response.header('X-Content-Type-Options', 'nosniff');
  response.header('X-Frame-Options', 'DENY');
  response.header('Referrer-Policy', 'no-referrer');
  response.status(status).send(made.document);
}

function makePage(): Page {
  const document = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>Cluster</title>
<link rel="icon" href="data:,">
<style>${STYLE}</style>
</head>
<body><script>${SCRIPT}</script>
</body>
</html>
`;
  const policy = [
    "default-src 'none'",
    `script-src '${hashOf(SCRIPT)}'`,
    `style-src '${hashOf(STYLE)}'`,
    "connect-src 'self'",
    'img-src data:',
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
  ].join('; ');
  return { document, policy };
}

function hashOf(text: string): string {
  return `sha256-${createHash('sha256').update(text).digest('base64')}`;
}
