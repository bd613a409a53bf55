/**
 * The schema of a cluster's tables. The tools of ORMs refuse or drop foreign tables in the application's schema, so a new
 * installation gets one of its own. A cluster that has rows anywhere stays there.
 *
 * Nodes choose alone, and a cluster of 0.2 and earlier has its rows in `public`. So each node keeps looking for rows of its cluster in
 * the schemas that it has not chosen.
 */
import { hash } from 'node:crypto';
import { growingDelay, monotonicMs, TextLogger } from '@nest-cluster/core/engine';
import { isSchemaName, type PostgresSettings } from '../settings.js';
import type { Database } from './database.js';
import { leaveStandby } from './errors.js';
import { describeLockedTables, describeFailingDumps } from './grants.js';
import { creationOf, type TableLayout } from './table-creation.js';
import { schemaOfApplication } from '../host/url.js';

const OWN = 'nest_cluster';
const PUBLIC = 'public';
/** Interval of looks into the other schemas, in milliseconds. It doubles while they find nothing, because a split begins with a start. */
const REVIEW_MS = { min: 10_000, max: 60_000 };

/** The tables whose rows show where a cluster is, with a condition for those that count. */
const SIGNS: ReadonlyMap<string, string> = new Map([
  ['nest_cluster_leases', 'true'],
  ['nest_cluster_entries', 'true'],
  ['nest_cluster_contacts', 'expires > now()'],
]);

/** Reads only the catalog, which causes no error whatever is missing or forbidden. */
const SURVEY = `select wanted, pg_is_in_recovery()::text as standby,
    coalesce(has_schema_privilege(place.oid, 'create'), has_database_privilege(current_database(), 'create'))::text as creatable,
    (place.oid is not null)::text as present, coalesce(string_agg(relname, ' '), '') as tables,
    coalesce(string_agg(relname, ' ') filter (
      where has_schema_privilege(place.oid, 'usage') and has_table_privilege(item.oid, 'select')), '') as readable
  from unnest(string_to_array($1::text, ' ')) with ordinality as input (wanted, rank)
  left join pg_namespace as place on nspname = wanted
  left join pg_class as item on relnamespace = place.oid and relkind in ('r', 'p', 'v') and relname ~ '^${OWN}_\\w+$'
  group by wanted, rank, place.oid order by rank`;

/** Bounded, because a database may have a schema for each of its tenants. */
const NEIGHBOURS = `select distinct nspname::text as name from pg_class join pg_namespace on pg_namespace.oid = relnamespace
  where relname in ('${[...SIGNS.keys()].join("', '")}') order by name limit 64`;

/** What a node finds in a schema. */
interface Place {
  readonly name: string;
  readonly exists: boolean;
  /** The role may create tables in it, or may create it. */
  readonly isCreatable: boolean;
  readonly tables: readonly string[];
  readonly hasCluster: boolean;
}

export interface ChosenSchema {
  readonly name: string;
  /** Those of this package that existed at the start, or were created then. */
  readonly tables: readonly string[];
  /** It also holds the tables of the application, and has the default grants for those. */
  readonly isShared: boolean;
}

export class Schema {
  private readonly logger = new TextLogger('ClusterPostgres');
  private reportSplit = (text: string | undefined): void => {
    if (text !== undefined)
      this.logger.warn(`${text}; move the tables as described in docs/deploy/orms.md if need be`);
  };
  /** The schema that the application's URL names, unless that is `public`. */
  private readonly ofUrl: string | undefined;
  /** The schema for a new installation. */
  private readonly own: string;
  /** Where the tables go if the role may create no schema. */
  private readonly fallbacks: readonly string[];
  private readonly layouts = new Map<string, TableLayout>();
  private hasSeenNeighbours = false;
  private choice: Promise<ChosenSchema> | undefined;
  private reviewedAt = Infinity;
  /** The number of reviews in a row that have found no split. */
  private calmReviews = 0;
  private split: string | undefined;

  constructor(
    private readonly database: Database,
    { access, schema }: PostgresSettings,
    private readonly cluster: string,
  ) {
    const ofUrl = schema === undefined ? schemaOfApplication(access) : undefined;
    this.ofUrl = ofUrl === PUBLIC ? undefined : ofUrl;
    this.own = schema ?? ownSchemaFor(this.ofUrl);
    const named = this.ofUrl !== undefined && isSchemaName(this.ofUrl) ? [this.ofUrl] : [];
    this.fallbacks = schema === undefined ? [...named, PUBLIC] : [];
  }

  /** Calls `report`, instead of the log, when rows of this cluster appear in another schema, and with undefined when they are gone. */
  watchSplit(report: (text: string | undefined) => void): void {
    this.reportSplit = report;
  }

  /** All tables appear together, so that backups, subscribers and transactions do not meet a new one at some later first use. */
  addTable(layout: TableLayout): void {
    this.layouts.set(layout.name, layout);
  }

  /** Asks the server until it has answered once. Rejects while the cluster has rows in several schemas. */
  choose(): Promise<ChosenSchema> {
    return (this.choice ??= this.survey([this.own, ...this.fallbacks], this.fallbacks.length > 0)
      .then((places) => this.prepareTables(this.chooseAmong(places), places))
      .catch((error: unknown) => {
        this.choice = undefined;
        throw error;
      }));
  }

  /** Looks into the other schemas again after a while. Never rejects. */
  async review(): Promise<void> {
    if (monotonicMs() - this.reviewedAt < growingDelay(REVIEW_MS.min, this.calmReviews, REVIEW_MS.max))
      return;
    this.reviewedAt = monotonicMs();
    try {
      const { name } = await this.choose();
      if (!this.hasSeenNeighbours) await this.reportNeighbours(name);
      if (this.fallbacks.length === 0) return;
      const others = [this.own, ...this.fallbacks].filter((other) => other !== name);
      const other = (await this.survey(others)).find(({ hasCluster }) => hasCluster);
      const split = other && `this node uses the schema ${name}, but ${this.describeSplit(name, other.name)}`;
      this.calmReviews = split ? 0 : this.calmReviews + 1;
      if (split !== this.split) this.reportSplit((this.split = split));
    } catch {
      // Repeated later. Other statements report an outage.
    }
  }

  /** A failure does not stop the node, which may never need the table. Its first use tries again, and reports the cause. */
  private async prepareTables(chosen: ChosenSchema, places: readonly Place[]): Promise<ChosenSchema> {
    const { name, tables, isShared } = chosen;
    const missing = [...this.layouts.values()].filter((layout) => !tables.includes(layout.name));
    const mayCreate = places.some((place) => place.name === name && place.isCreatable);
    const hasCreated =
      mayCreate &&
      missing.length > 0 &&
      (await this.database.query(creationOf(missing, name, isShared)).then(
        () => true,
        () => false,
      ));
    // A provider may hide the roles.
    await this.reportGrants(name, hasCreated).catch(() => undefined);
    return hasCreated ? { ...chosen, tables: [...tables, ...missing.map((layout) => layout.name)] } : chosen;
  }

  /** A node grants nothing on a table that exists, because an administrator may have withheld it on purpose. */
  private async reportGrants(name: string, hasCreated: boolean): Promise<void> {
    const locked = await describeLockedTables(this.database, name);
    if (locked !== undefined) return this.logger.warn(locked);
    const dumps = await describeFailingDumps(this.database, name);
    if (dumps !== undefined) this.logger[hasCreated ? 'warn' : 'log'](dumps);
  }

  /** Once is enough: of two clusters, at least the later one sees the other. */
  private async reportNeighbours(chosen: string): Promise<void> {
    const names = (await this.database.query(NEIGHBOURS))
      .map(([name]) => String(name))
      .filter((name) => isSchemaName(name) && name !== this.own && !this.fallbacks.includes(name));
    this.hasSeenNeighbours = true;
    if (names.length === 0) return;
    const others = (await this.survey(names)).filter(({ hasCluster }) => hasCluster).map(({ name }) => name);
    if (others.length > 0)
      this.logger.warn(
        `another cluster with the name ${this.cluster} has rows in the schema ${others.join(', ')}, and shares no leader, locks or data with this one in ${chosen}: if they are meant to be one, set the same CLUSTER_POSTGRES_SCHEMA on all nodes`,
      );
  }

  private chooseAmong(places: readonly Place[]): ChosenSchema {
    const [used, alsoUsed] = places.filter(({ hasCluster }) => hasCluster);
    if (used && alsoUsed)
      throw Object.assign(new Error(this.describeSplit(used.name, alsoUsed.name)), { code: 'SPLIT' });
    // Tables without rows of this cluster are those of an environment whose URL names no schema.
    const prepared = places.find(
      ({ name, tables }) => tables.length > 0 && (name !== PUBLIC || this.ofUrl === undefined),
    );
    const fresh = places.find(({ name, exists, isCreatable }) =>
      name === this.own ? exists || isCreatable : exists && isCreatable,
    );
    const withTables = places.find(({ tables }) => tables.length > 0);
    const { name = this.own, tables = [] } = used ?? prepared ?? fresh ?? withTables ?? {};
    if (name === PUBLIC && this.ofUrl !== undefined)
      this.logger.warn(
        `the URL names the schema ${this.ofUrl}, but the tables of cluster ${this.cluster} are in public, where every environment with this name shares them: give each other environment its own CLUSTER_NAME or CLUSTER_POSTGRES_SCHEMA, and set CLUSTER_POSTGRES_SCHEMA=public for this one`,
      );
    if (name !== this.own && tables.length === 0)
      this.logger.warn(
        `this role may create no schema, so the tables go into the schema ${name}, where the tools of an ORM may refuse or drop them: move them as described in docs/deploy/orms.md`,
      );
    this.logger.log(`the tables of cluster ${this.cluster} are in the schema ${name}`);
    this.reviewedAt = monotonicMs();
    return { name, tables, isShared: name === PUBLIC || name === this.ofUrl };
  }

  private describeSplit(one: string, other: string): string {
    return `cluster ${this.cluster} has rows in the schemas ${one} and ${other}, whose nodes share no leader, locks or data: set CLUSTER_POSTGRES_SCHEMA on all nodes to the schema that counts`;
  }

  private async survey(names: readonly string[], readsRows = true): Promise<readonly Place[]> {
    const rows = await this.database.query(SURVEY, [names.join(' ')], true);
    const places: Place[] = [];
    for (const [name, standby, creatable, present, tables, readable] of rows) {
      // It may not have received the latest tables yet.
      if (standby === 'true') throw leaveStandby(this.database);
      places.push({
        name: String(name),
        exists: present === 'true',
        isCreatable: creatable === 'true',
        tables: wordsOf(tables),
        hasCluster: readsRows && (await this.hasRows(String(name), wordsOf(readable))),
      });
    }
    return places;
  }

  private async hasRows(schema: string, tables: readonly string[]): Promise<boolean> {
    const conditions = [...SIGNS]
      .filter(([table]) => tables.includes(table))
      .map(
        ([table, counts]) => `exists (select from "${schema}".${table}
          where cluster in ($1::text, $1::text || ' members', $1::text || ' locks', $1::text || ' sessions') and ${counts})`,
      );
    if (conditions.length === 0) return false;
    const sql = `select (${conditions.join(' or ')})::text as found`;
    const [[found] = []] = await this.database.query(sql, [this.cluster]);
    return found === 'true';
  }
}

/** The result is a valid value of `CLUSTER_POSTGRES_SCHEMA`, and differs for different names. */
function ownSchemaFor(ofUrl: string | undefined): string {
  if (ofUrl === undefined) return OWN;
  const name = `${OWN}_${ofUrl}`;
  return isSchemaName(name)
    ? name
    : `${name.replaceAll(/\W/g, '_').slice(0, 54)}_${hash('sha1', ofUrl).slice(0, 8)}`;
}

function wordsOf(text: unknown): readonly string[] {
  return String(text).split(' ').filter(Boolean);
}
