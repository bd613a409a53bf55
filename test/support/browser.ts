/**
 * Chromium, controlled by playwright-core, with the page of a demo node. Collects errors from its
 * console.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { chromium, type Browser, type BrowserContextOptions, type Page } from 'playwright-core';
import { installedProgram } from '../system/engines/server-process.js';

/** The shell has no windows to draw, so it needs a third less processor time than the whole browser. */
export const CHROMIUM = installedProgram('chromium-headless-shell');
/** Not in git. */
const SCREENSHOTS = join(__dirname, '../../screenshots');
const AXE = require.resolve('axe-core/axe.min.js');

/** The sandbox does not work as root. All network access of the browser itself is disabled. */
const FLAGS = [
  '--no-sandbox',
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

/** @param executablePath another program that starts the browser, for example on another host */
export function openBrowser(executablePath = CHROMIUM): Promise<Browser> {
  return chromium.launch({ executablePath, args: FLAGS });
}

export const VIEWS = ['Overview', 'Nodes', 'Jobs', 'Runs', 'Store', 'Locks', 'Events'] as const;
export type View = (typeof VIEWS)[number];

export class OpenPage {
  /** Errors from the console of the page. */
  private readonly errors: string[] = [];
  private readonly expected: RegExp[] = [];
  private isFollowing = false;

  private constructor(readonly page: Page) {
    page.on('console', (message) => {
      if (message.type() === 'error' || message.type() === 'warning') this.errors.push(message.text());
    });
    page.on('pageerror', (error) => this.errors.push(error.message));
    page.on('response', (response) => {
      if (response.ok() && response.url().endsWith('/cluster/events')) this.isFollowing = true;
    });
  }

  static async open(
    browser: Browser,
    address: string,
    options: BrowserContextOptions = {},
  ): Promise<OpenPage> {
    const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, ...options });
    const opened = new OpenPage(await context.newPage());
    opened.page.setDefaultTimeout(30_000);
    await opened.page.goto(address);
    return opened;
  }

  /** True if a node sends events to the page. */
  get followsEvents(): boolean {
    return this.isFollowing;
  }

  /** Marks errors of this kind as expected. */
  expects(kind: RegExp): void {
    this.expected.push(kind);
  }

  /** Unexpected errors from the console. */
  unexpected(): readonly string[] {
    return this.errors.filter((error) => !this.expected.some((kind) => kind.test(error)));
  }

  /** Resolves once this part of the page contains the text. */
  async says(part: string, text: string | RegExp): Promise<void> {
    const isRight =
      typeof text === 'string'
        ? this.page.locator(part, { hasText: text })
        : this.page.locator(part).getByText(text);
    await isRight.first().waitFor();
  }

  /**
   * Makes the page note when its parts first contain all these texts. The result waits for that time, as by `Date.now()`.
   * `says()` cannot measure it, because the browser driver pauses for up to 500 ms between two looks.
   */
  async watchFor(texts: Readonly<Record<string, string>>): Promise<() => Promise<number>> {
    await this.page.evaluate(`delete window.shownAt; void new MutationObserver((_, observer) => {
      const isShown = Object.entries(${JSON.stringify(texts)}).every(
        ([part, text]) => document.querySelector(part).textContent.includes(text));
      if (!isShown) return;
      observer.disconnect();
      window.shownAt = Date.now();
    }).observe(document.body, { subtree: true, childList: true, characterData: true })`);
    return async () => {
      for (const [part, text] of Object.entries(texts)) await this.says(part, text);
      return this.page.evaluate<number>('window.shownAt');
    };
  }

  async show(view: View): Promise<void> {
    await this.page.getByRole('navigation').getByRole('link', { name: view }).click();
    await this.says('nav [aria-current=page]', view);
  }

  /** The parts of the page whose content is wider than they are. */
  clipped(): Promise<string[]> {
    return this.page
      .locator('html, nav, .card, .scroll, .keys')
      .evaluateAll((all) =>
        all
          .filter((each) => each.scrollWidth > each.clientWidth + 1)
          .map((each) => each.outerHTML.slice(0, 80)),
      );
  }

  /** Violations that axe finds, one line each. */
  async accessibility(): Promise<readonly string[]> {
    // The page's policy forbids added scripts, except those of the debugger.
    await this.page.evaluate(await readAxe());
    return this.page.evaluate(async () => {
      const { axe } = globalThis as unknown as {
        axe: {
          run(): Promise<{
            violations: { id: string; nodes: { html: string; failureSummary?: string }[] }[];
          }>;
        };
      };
      const { violations } = await axe.run();
      return violations.map(
        ({ id, nodes }) =>
          `${id}: ${nodes.map(({ html, failureSummary }) => `${html} ${failureSummary}`).join(' | ')}`,
      );
    });
  }

  async screenshot(name: string): Promise<void> {
    mkdirSync(SCREENSHOTS, { recursive: true });
    await this.page.screenshot({ path: join(SCREENSHOTS, `${name}.png`), fullPage: true });
  }

  async close(): Promise<void> {
    await this.page.unrouteAll({ behavior: 'ignoreErrors' });
    await this.page.context().close();
  }
}

async function readAxe(): Promise<string> {
  const { readFile } = await import('node:fs/promises');
  return readFile(AXE, 'utf8');
}
