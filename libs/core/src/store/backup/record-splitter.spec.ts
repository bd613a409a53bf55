import { StoreValue } from '../../codecs/store-value.js';
import { toJson } from './json-value.js';
import { RecordSplitter, type RecordText } from './record-splitter.js';

const MIB = 1024 * 1024;

function split(text: string): RecordText[] {
  return Array.from(new RecordSplitter({ valueBytesMax: MIB, storeBytesMax: MIB }).split(text));
}

describe('RecordSplitter', () => {
  it.each([
    [undefined],
    [{}],
    [''],
    ['é'],
    [0n],
    [new Set()],
    [new Date(0)],
    [Buffer.alloc(0)],
    [{ $: null }],
    [new Map([null, true, false, undefined].map((key) => [key, null]))],
  ])('passes the longest list of %p that the store takes', (item) => {
    const count = Math.floor((MIB - 4) / StoreValue.of(item, MIB).byteLength);
    const json = JSON.stringify(toJson(item));
    expect(
      split(`{"type":"entry","key":"${'k'.repeat(512)}","value":[${`${json},`.repeat(count - 1)}${json}]}`),
    ).toHaveLength(1);
  });

  it('passes the deepest value that the store takes', () => {
    let value: unknown;
    for (let level = 0; level < 64; level++) value = new Map([[1, value]]);
    expect(split(JSON.stringify({ value: { definition: { data: toJson(value) } } }))).toHaveLength(1);
  });

  it.each(['{}', '[]', '0', '""', '{"$":"a"}'])('refuses two million times %s', (item) => {
    expect(() => split(`\n{"value":[${`${item},`.repeat(2e6)}0]}`)).toThrow(
      'line 2 exceeds store.maxValueBytes',
    );
  });

  it('refuses more sets than the store takes, although their text is light', () => {
    expect(() => split(`{"value":[${'{"$":"Set","v":[]},'.repeat(MIB / 2 + 1)}0]}`)).toThrow(
      'exceeds store.maxValueBytes',
    );
  });

  it('refuses a file that never ends', () => {
    const splitter = new RecordSplitter({ valueBytesMax: MIB, storeBytesMax: MIB });
    expect(() => {
      for (let count = 0; count < 100_000; count++) Array.from(splitter.split('{}'));
    }).toThrow('unpacks to far more');
  });
});
