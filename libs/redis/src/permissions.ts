/** Redis does not undo the writes of a script that fails. So a script with several writes first asks whether the user may make them all. */

/** Arguments after the key with which a command has no effect. Most are invalid in a way that Redis notices after the permission. */
const WITHOUT_EFFECT = {
  HDEL: `'\\255'`,
  HSET: `'', '', ''`,
  SET: `'', '?'`,
  XADD: `'?', '', ''`,
  ZADD: `'XX', '0', '\\255'`,
  ZREM: `'\\255'`,
} as const;

type Write = readonly [command: keyof typeof WITHOUT_EFFECT, key: string];

/**
 * Lua that ends the script unless the user may make these writes. Each key is an expression. Redis 6 cannot be asked, so the commands
 * are tried there. A delete counts as the first write of the script, after which Redis no longer checks its memory. So `ZREM` must come
 * after that check, and `HDEL` is not tried: without it, a script only leaves a field that does no harm.
 */
export function requireWrites(...writes: readonly Write[]): string {
  const calls = writes.map(([command, key]) => `{ '${command}', ${key}, ${WITHOUT_EFFECT[command]} }`);
  return `
for _, call in ipairs({ ${calls.join(', ')} }) do
  local isRefused
  if redis.acl_check_cmd then
    isRefused = not redis.acl_check_cmd(unpack(call))
  elseif call[1] ~= 'HDEL' then
    local reply = redis.pcall(unpack(call))
    isRefused = type(reply) == 'table' and string.find(reply.err or '', 'user executing the script')
  end
  if isRefused then return redis.error_reply('NOPERM this user may not run ' .. call[1] .. ' on ' .. call[2]) end
end
`;
}
