/** The size of a campaign in this run. The release gate runs a share of the full size. */
export function scaleCampaign(full: number): number {
  return Math.ceil(full * Number(process.env['CAMPAIGN_SHARE'] ?? 1));
}
