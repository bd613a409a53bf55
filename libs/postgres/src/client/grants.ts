/** Who else may use the tables of a cluster. `pg_dump` fails as a whole if its role cannot read one table. These statements read only the catalog. */
import type { Database } from './database.js';

/** The tables of the first releases. The entries come first, because they have held what the later tables hold. */
const MODELS = `array['nest_cluster_entries', 'nest_cluster_leases', 'nest_cluster_contacts']::name[]`;
/** A role that reads so many tables of the application is taken to read all. */
const SAMPLE_MAX = 200;

/**
 * A query for the grants that a later table gets, with those of the owner. If the model hides its rows by row-level security, a grant
 * alone would expose the new table, so only the roles that bypass it count.
 */
export function modelGrantsIn(schema: string): string {
  return `select distinct coalesce(rolname, 'public') as role, coalesce(quote_ident(rolname), 'public') as receiver,
      lower(privilege_type) as privilege
    from (${tablesIn(schema)} and relname = any (${MODELS}) order by array_position(${MODELS}, relname) limit 1) as first
    cross join aclexplode(coalesce(relacl, acldefault('r', relowner))) left join pg_roles on pg_roles.oid = grantee
    where not relrowsecurity or rolbypassrls or grantee = relowner`;
}

/** Version 0.3 has created the later tables without the grants of the first ones. */
export async function describeLockedTables(database: Database, schema: string): Promise<string | undefined> {
  const rows = await database.query(`select 'grant ' || string_agg(privilege, ', ' order by privilege)
      || ' on "${schema}".' || relname || ' to ' || receiver as statement
    from (${tablesIn(schema)} and relname in ('nest_cluster_records', 'nest_cluster_schedules', 'nest_cluster_runs')) as later, (${modelGrantsIn(schema)}) as model
    where privilege in ('select', 'insert', 'update', 'delete') and not has_table_privilege(role, later.oid, privilege)
    group by relname, receiver order by statement`);
  if (rows.length === 0) return undefined;
  return `some tables of the cluster lack the grants of its others, so pg_dump and nodes with those roles fail. Run as administrator: ${rows.join('; ')}`;
}

/** Finds the roles that can log in and read all tables of the application, or will by its default grants, but not those of the cluster. */
export async function describeFailingDumps(database: Database, schema: string): Promise<string | undefined> {
  const rows = await database.query(`with own as (${tablesIn(schema)}),
      others as (select pg_class.oid from pg_class join pg_namespace on pg_namespace.oid = relnamespace
        where relkind = 'r' and nspname !~ '^(pg_|information_schema$)' and relname !~ '^nest_cluster_' limit ${SAMPLE_MAX})
    select quote_ident(rolname) as role, (select string_agg('"${schema}".' || quote_ident(relname), ', ' order by relname) from own) as tables
    from pg_roles as reader where rolcanlogin and rolname <> current_user
      and exists (select from own
        where not (has_schema_privilege(reader.oid, relnamespace, 'usage') and has_table_privilege(reader.oid, own.oid, 'select')))
      and not exists (select from others where not has_table_privilege(reader.oid, others.oid, 'select'))
      and (exists (select from others) or exists (select from pg_default_acl, aclexplode(defaclacl)
        where defaclobjtype = 'r' and privilege_type = 'SELECT' and pg_has_role(reader.oid, nullif(grantee, 0), 'usage')))
    order by role limit 20`);
  if (rows[0] === undefined) return undefined;
  const roles = rows.map(([role]) => role).join(', ');
  return `pg_dump fails for ${roles}, who may read the tables of the application but not those of the cluster. Leave out each role that makes no backups. Run as administrator: grant usage on schema "${schema}" to ${roles}; grant select on ${String(rows[0][1])} to ${roles}`;
}

function tablesIn(schema: string): string {
  return `select pg_class.oid, relname, relnamespace, relacl, relowner, relrowsecurity
    from pg_class join pg_namespace on pg_namespace.oid = relnamespace
    where nspname = '${schema}' and relkind in ('r', 'p') and relname ~ '^nest_cluster_'`;
}
