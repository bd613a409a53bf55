/** The statements that create tables. */
import { modelGrantsIn } from './grants.js';

/** The advisory lock under which nodes create tables. It spells `nestclus`. */
const CREATION_LOCK = '7954891260541302131';

export interface TableLayout {
  readonly name: string;
  readonly columns: string;
  /** Storage parameters, such as ` with (fillfactor = 70)`. */
  readonly storage: string;
  /** What follows `on <table>`, by the name of the index. */
  readonly indexes: Readonly<Record<string, string>>;
}

export function definitionsOf(
  { name, columns, storage, indexes }: TableLayout,
  schema: string,
): readonly string[] {
  const table = `"${schema}".${name}`;
  return [
    `create table if not exists ${table} (${columns})${storage}`,
    ...Object.entries(indexes).map(
      ([index, parts]) => `create index if not exists ${index} on ${table} ${parts}`,
    ),
  ];
}

/**
 * `if not exists` alone fails without the right to create, and if two nodes run it at the same time. `isShared`: the schema is that of
 * the application, whose default grants often include roles that strangers use, as on Supabase.
 */
export function creationOf(layouts: readonly TableLayout[], schema: string, isShared: boolean): string {
  const creations = layouts.map((layout) => {
    const table = `"${schema}".${layout.name}`;
    const revocation = `for holder in select distinct case grantee when 0 then 'public' else grantee::regrole::text end
        from pg_class, aclexplode(relacl) where oid = '${table}'::regclass and grantee <> relowner
      loop execute 'revoke all on ${table} from ' || holder; end loop;`;
    return `if not exists (select from pg_class join pg_namespace on pg_namespace.oid = relnamespace
        where nspname = '${schema}' and relname = '${layout.name}') then
      ${definitionsOf(layout, schema).join('; ')};
      ${isShared ? revocation : ''}
      for holder, rights in select * from unnest(holders, privileges)
      loop execute 'grant ' || rights || ' on ${table} to ' || holder; end loop;
    end if;`;
  });
  return `do $$ declare holder text; rights text; holders text[]; privileges text[]; begin
    perform pg_advisory_xact_lock(${CREATION_LOCK});
    if not exists (select from pg_namespace where nspname = '${schema}') then create schema "${schema}"; end if;
    select array_agg(receiver), array_agg(privilege) into holders, privileges
      from (${modelGrantsIn(schema)}) as model where receiver <> quote_ident(current_user);
    ${creations.join('\n')}
  end $$`;
}
