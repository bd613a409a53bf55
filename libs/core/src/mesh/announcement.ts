/** The first log lines of a node: its name and address, who else may join, and who can read its secret (W2). */
import type { Logger } from '@nestjs/common';
import type { NodeInfo } from '@nest-cluster/protocol';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { isExposed } from '../options/setting-file.js';
import type { ClusterWarnings } from '../node/warnings/warnings.js';
import { SettingReader } from '../support/setting-reader.js';

/** Variables that name a file with a secret. */
const SECRET_FILES = ['CLUSTER_SECRET_FILE', 'CLUSTER_TLS_KEY_FILE'];

export function announce(
  logger: Logger,
  warnings: ClusterWarnings,
  { cluster, admission, bind, env }: ResolvedOptions,
  self: NodeInfo,
  strategy: string,
): void {
  logger.log(`${self.name} is in cluster ${cluster} at ${self.address}; discovery by ${strategy}`);
  for (const variable of SECRET_FILES) {
    const path = new SettingReader(env).variable(variable) ?? '';
    if (isExposed(path))
      warnings.raise(
        'CLUSTER_SECRET_EXPOSED',
        `other users can read the file in ${variable}; run: chmod 600 ${path}`,
        { about: variable, holds: () => isExposed(path) },
      );
  }
  switch (admission.type) {
    case 'secret':
      if (admission.isShort)
        warnings.raise(
          'CLUSTER_SECRET_SHORT',
          'a secret is shorter than 16 bytes, so it can be guessed from recorded traffic; create one with: openssl rand -hex 32',
        );
      return;
    case 'certificates':
      return;
    case 'user':
      return logger.log(
        'no secret is set, so only processes of this user on this machine can join; set CLUSTER_SECRET to admit others',
      );
    case 'host':
      return warnings.raise(
        'CLUSTER_INSECURE',
        `every user of this machine can join and read and write everything; set CLUSTER_SECRET. The key of this user could not be stored: ${admission.problem}`,
      );
    case 'anybody':
      return warnings.raise(
        'CLUSTER_INSECURE',
        `insecure: everyone who can reach ${bind} may join and read and write everything; set CLUSTER_SECRET`,
      );
  }
}
