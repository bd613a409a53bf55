import { Logger } from '@nestjs/common';
import { RequestLog } from './request-log.js';

describe('RequestLog', () => {
  let lines: string[];
  let troubles: RequestLog<'read' | 'write'>;
  const error = (status: number) => Object.assign(new Error(`status ${status}`), { status });

  beforeEach(() => {
    lines = [];
    const logger = new Logger('test');
    jest.spyOn(logger, 'warn').mockImplementation((line: string) => void lines.push(line));
    jest.spyOn(logger, 'log').mockImplementation((line: string) => void lines.push(line));
    troubles = new RequestLog(logger, 'Lease a/b', { read: 'be read', write: 'be written' });
  });

  it('logs a lasting failure of one kind of request once, independent of other kinds', () => {
    for (let round = 0; round < 10; round++) {
      troubles.failed('write', error(403));
      troubles.succeeded('read');
    }
    expect(lines).toEqual(['Lease a/b cannot be written, which is retried: status 403']);
    troubles.succeeded('write');
    troubles.succeeded('write');
    expect(lines.slice(1)).toEqual(['Lease a/b can be written again']);
  });

  it('logs each status of a failure once, even if they alternate', () => {
    for (let round = 0; round < 10; round++) {
      troubles.failed('read', error(0));
      troubles.failed('read', error(503));
    }
    expect(lines).toHaveLength(2);
    troubles.succeeded('read');
    troubles.failed('read', error(503));
    expect(lines).toHaveLength(4);
  });

  it('logs a failure that comes and goes twice, and its end after a minute without errors', () => {
    jest.useFakeTimers();
    try {
      for (let round = 0; round < 100; round++) {
        troubles.failed('read', error(503));
        jest.advanceTimersByTime(500);
        troubles.succeeded('read');
        jest.advanceTimersByTime(500);
      }
      expect(lines).toEqual([
        'Lease a/b cannot be read, which is retried: status 503',
        'Lease a/b can be read again',
        'Lease a/b cannot be read, which is retried: status 503',
      ]);
      jest.advanceTimersByTime(60_000);
      troubles.succeeded('read');
      expect(lines.slice(3)).toEqual(['Lease a/b can be read again']);
    } finally {
      jest.useRealTimers();
    }
  });
});
