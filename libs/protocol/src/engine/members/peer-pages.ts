/** The ephemeral entries of another node. Its pages are shown together, and only while it is up (B6, G11). */
import type { NodeInfo } from '../../node.js';
import type { EngineMembersEffect, EntryPage, MemberRecord } from './machine.js';

export class PeerPages {
  /** The latest version of each page. An engine that has lost data may return an older one. */
  private readonly latest = new Map<number, EntryPage>();
  private readonly changed = new Set<number>();
  private readonly shownPages = new Map<number, EntryPage>();
  private readonly shown = new Map<string, { readonly value: string; readonly page: EntryPage }>();
  private sum = 0;
  private shownVersion = -1;
  private showsOnlyClaims = false;

  constructor(
    private readonly effects: EngineMembersEffect[],
    private readonly isClaim: (key: string) => boolean,
  ) {}

  takePage(page: EntryPage): void {
    const known = this.latest.get(page.index)?.version ?? 0;
    if (page.version <= known) return;
    this.sum += page.version - known;
    this.latest.set(page.index, page);
    this.changed.add(page.index);
  }

  /** Frees a page of a node that is not up. If the node returns, it writes the page again. */
  dropPage(index: number): void {
    this.sum -= this.latest.get(index)?.version ?? 0;
    this.latest.delete(index);
  }

  show({ node, version, sum }: MemberRecord): void {
    if (this.sum < sum || version <= this.shownVersion) return;
    const pages = [...this.changed].flatMap((index) => this.latest.get(index) ?? []);
    for (const page of pages.sort((one, other) => one.version - other.version)) this.showPage(node, page);
    this.changed.clear();
    this.shownVersion = version;
    this.effects.push({ type: 'reached', node: node.incarnation, version });
  }

  /** Hides all other entries, or shows them again. No page is shown in between. */
  limitToClaims(node: NodeInfo, isLimited: boolean): void {
    const change = isLimited ? 'deleted' : 'written';
    this.showsOnlyClaims = isLimited;
    for (const [key, { value }] of this.shown)
      if (!this.isClaim(key)) this.effects.push({ type: 'entry', change, node, key, value });
    this.shownVersion = -1;
  }

  hide(node: NodeInfo): void {
    for (const [key, { value }] of this.shown)
      if (!this.showsOnlyClaims || this.isClaim(key))
        this.effects.push({ type: 'entry', change: 'deleted', node, key, value });
    this.showsOnlyClaims = false;
    this.shown.clear();
    this.shownPages.clear();
    this.shownVersion = -1;
    for (const index of this.latest.keys()) this.changed.add(index);
  }

  /** A key that was deleted and written again may be on two pages for a moment. The later page is right. */
  private showPage(node: NodeInfo, page: EntryPage): void {
    const { shown, effects } = this;
    const before = this.shownPages.get(page.index);
    this.shownPages.set(page.index, page);
    for (const [key, value] of page.entries) {
      const known = shown.get(key);
      if (known !== undefined && known.page.version > page.version) continue;
      shown.set(key, { value, page });
      if (known?.value !== value) effects.push({ type: 'entry', change: 'written', node, key, value });
    }
    for (const [key, value] of before?.entries ?? []) {
      if (shown.get(key)?.page !== before) continue;
      shown.delete(key);
      effects.push({ type: 'entry', change: 'deleted', node, key, value });
    }
  }
}
