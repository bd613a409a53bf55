/** The size of a campaign in this run. The nightly workflow runs the full size, with `CAMPAIGN_SHARE=1`. */
export function scaleCampaign(full: number): number {
  return Math.ceil(full * Number(process.env['CAMPAIGN_SHARE'] ?? 0.25));
}
