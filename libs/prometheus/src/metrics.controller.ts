/**
 * Serves a given registry, for processes with several applications. The controller of the package serves the
 * registry of the process.
 */
import { Controller, Get, Res, type Type } from '@nestjs/common';
import { PrometheusController } from '@willsoto/nestjs-prometheus';
import type { MetricsRegistry } from './registries.js';

interface HeaderTarget {
  header(name: string, value: string): unknown;
}

/**
 * For `PrometheusModule.register({ controller: metricsController(registry), … })`. Each call creates a new
 * class.
 */
export function metricsController(registry: MetricsRegistry): Type<PrometheusController> {
  @Controller()
  class RegistryController extends PrometheusController {
    @Get()
    override async index(@Res({ passthrough: true }) response: HeaderTarget): Promise<string> {
      response.header('Content-Type', registry.contentType);
      return registry.metrics();
    }
  }
  return RegistryController;
}
