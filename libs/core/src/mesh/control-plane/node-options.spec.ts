import { onlyPnp, withoutPreloads } from './node-options.js';

const PNP = '--require /app/.pnp.cjs --experimental-loader file:///app/.pnp.loader.mjs';

describe('NODE_OPTIONS of the worker thread', () => {
  it.each([
    ['nothing', '', ''],
    [
      'options without preloads',
      '--max-old-space-size=300 --conditions=a',
      '--max-old-space-size=300 --conditions=a',
    ],
    ['a preload with =', '--import=./trace.mjs --conditions=a', '--conditions=a'],
    ['a preload with a space', '-r ./exporter.cjs --require other --conditions a', '--conditions a'],
    ['a loader', '--loader tsx --experimental-loader=x', ''],
    ['a quoted path', String.raw`--require "./my \"own\" file.cjs" --title=a`, '--title=a'],
    ['Yarn PnP', `${PNP} --require ./exporter.cjs`, PNP],
    [
      'Yarn PnP in a folder with a space',
      '--require "/my app/.pnp.cjs" -r x',
      '--require "/my app/.pnp.cjs"',
    ],
  ])('drops preloads and keeps the rest: %s', (_, given, expected) => {
    expect(withoutPreloads(given)).toBe(expected);
  });

  it('keeps only Yarn PnP when a thread does not accept the options', () => {
    expect(onlyPnp(`--use-openssl-ca ${PNP} --require x`)).toBe(PNP);
  });
});
