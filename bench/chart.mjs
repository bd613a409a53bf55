// Draws ratios as bars in an SVG image, with a line at 1.

const [WIDTH, LABEL_WIDTH, BAR_WIDTH, ROW_HEIGHT, TOP] = [760, 360, 340, 26, 30];
const escaped = (text) => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');

export function chartOf(rows) {
  const scale = BAR_WIDTH / Math.max(1.5, ...rows.map(({ ratio }) => ratio));
  const height = TOP + rows.length * ROW_HEIGHT + 6;
  const one = LABEL_WIDTH + Math.round(scale);
  const bars = rows.map(({ what, ratio }, at) => {
    const y = TOP + at * ROW_HEIGHT;
    return `<text x="${LABEL_WIDTH - 8}" y="${y + 14}" text-anchor="end">${escaped(what)}</text>
<rect x="${LABEL_WIDTH}" y="${y}" width="${Math.round(ratio * scale)}" height="18" fill="${ratio <= 1 ? '#2f7ab9' : '#d98324'}"/>
<text x="${WIDTH - 10}" y="${y + 14}" text-anchor="end">${ratio.toFixed(2)}</text>`;
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" font-family="sans-serif" font-size="12" fill="#222">
<rect width="${WIDTH}" height="${height}" fill="#fff"/>
<text x="${one}" y="17" text-anchor="middle">the same cost (shorter is better)</text>
${bars.join('\n')}
<path d="M${one} ${TOP - 7}V${height - 6}" stroke="#222" stroke-dasharray="4 3"/>
</svg>
`;
}
