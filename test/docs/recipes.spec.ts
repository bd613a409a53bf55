/** The settings of the recipes without which `test/platforms` fails. This spec keeps them where no Docker runs. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { readPages } from './pages.js';

const read = (path: string): string => readFileSync(join(__dirname, '../..', path), 'utf8');
const findYaml = (page: string): string => /```yaml\n([^`]*)/.exec(readPages(page))?.[1] ?? '';

describe('on Kubernetes', () => {
  const engine = read('deploy/engine/shop.yaml');

  it('a drain leaves one of two pods on an engine', () => {
    expect(engine).toContain('minReplicas: 2\n');
    expect(engine).toMatch(/kind: PodDisruptionBudget\n[^]*\{ app: shop \}[^]*maxUnavailable: 1 /);
  });

  it.each(['engine/shop', 'deployment/deployment', 'statefulset/statefulset'])(
    'Node is not process 1 in deploy/%s.yaml',
    (name) => {
      expect(read(`deploy/${name}.yaml`)).toMatch(/^ {6}shareProcessNamespace: true/m);
    },
  );

  it('the autoscaler of the mesh stays within the supported number of nodes', () => {
    expect(read('deploy/autoscaler.example.yaml')).toContain('maxReplicas: 10\n');
  });
});

describe('on a network that Compose projects share', () => {
  const example = read('apps/examples/compose/compose.yaml');

  it.each([
    ['the manual', findYaml('deploy/platforms')],
    ['the example', example],
  ])('the file of %s finds only its own replicas', (_, file) => {
    expect(/CLUSTER_DNS_QUERY: (\S+)/.exec(file)?.[1]).toBe('app.${COMPOSE_PROJECT_NAME}_default');
  });

  it('nginx asks for an alias on the network of its project', () => {
    expect(read('apps/examples/compose/nginx.conf')).toContain('server replicas:3000 resolve;');
    expect(example).toContain('networks: { default: { aliases: [replicas] } }');
  });
});
