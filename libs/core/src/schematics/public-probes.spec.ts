import { writeProbes } from './public-probes.js';

describe('the generated probes', () => {
  const guard = ['/src/app.module.ts', '{ provide: APP_GUARD, useClass: JwtGuard }'] as const;

  it("get the application's decorator for public routes", () => {
    const sources = new Map<string, string>([
      guard,
      ['/src/auth/public.ts', 'export const SkipAuth = () => SetMetadata(KEY, true);'],
    ]);
    const { controller, mayBeRefused } = writeProbes(sources, 'src', '.js');
    expect(controller).toContain("import { SkipAuth } from './auth/public.js';");
    expect([controller.match(/@SkipAuth\(\)\s+@Get/g)?.length, mayBeRefused]).toEqual([2, false]);
  });

  const writeFor = (text: string) => writeProbes(new Map([['src/app.module.ts', text]]), 'src', '');
  const throttled = (options: string): string =>
    `import '@nestjs/throttler'; ThrottlerModule.forRoot(${options}); [{ provide: APP_GUARD, useClass: ThrottlerGuard }]`;

  it.each([
    ['{ throttlers: [{ ttl: 60000, limit: 10 }] }', '', false],
    [
      "[{ name: 'short', ttl: 1, limit: 3 }, { limit: 9, ttl: seconds(9), name: 'per-day' }]",
      "{ default: true, short: true, 'per-day': true }",
      false,
    ],
    [
      "{ useFactory: () => { return { throttlers: [{ name: 'api', ttl, limit, skipIf: () => { no(); } }] }; } }",
      '{ default: true, api: true }',
      false,
    ],
    ['[{ name: SHORT, ttl: 1, limit: 3 }]', '', true],
  ])('skip the throttlers %s', (options, argument, mayBeThrottled) => {
    const probes = writeFor(throttled(options));
    expect(probes).toMatchObject({ mayBeRefused: false, mayBeThrottled });
    expect(probes.controller.split(`  @SkipThrottle(${argument})\n  @Get(`)).toHaveLength(3);
  });

  it("are public for Nest's own authentication, also beside a decorator of that name", () => {
    const source = "import { AuthenticationModule } from '@nestjs/authentication';";
    expect(writeFor(source).controller).toMatch(
      /\{ Public \} from '@nestjs\/authentication'[^]*@Public\(\)/u,
    );
    expect(writeFor(`${source} export const Public = mark;`).controller).toMatch(
      /Public as Unauthenticated[^]*@Public\(\)\s+@Unauthenticated\(\)/u,
    );
  });

  it('need a warning if a global guard has no such decorator', () => {
    expect(writeProbes(new Map([guard]), 'src', '').mayBeRefused).toBe(true);
    expect(writeProbes(new Map(), 'src', '').mayBeRefused).toBe(false);
  });
});
