/** Draws the README's table of figures as a bar chart. The table is the only source, so the picture cannot disagree with it. */

interface Bar {
  readonly workload: string;
  readonly verdict: string;
  /** How many times better our figure is than etcd's. */
  readonly ratio: number;
}

const WIDTH = 720;
const LABEL_WIDTH = 250;
const BARS_WIDTH = 370;
const TOP = 34;
const ROW_HEIGHT = 32;

/** These colors are readable on both white and dark backgrounds. */
const COLORS = { text: '#7d8590', better: '#2f81f7', worse: '#db6d28' };

function barsOf(readme: string): Bar[] {
  const rows = readme.matchAll(/^\| (.+?) +\|.+\| +\**(([\d.]+)x (better|worse))\** \|$/gm);
  return [...rows].map(([, workload = '', verdict = '', factor, direction]) => ({
    workload,
    verdict,
    ratio: direction === 'better' ? Number(factor) : 1 / Number(factor),
  }));
}

export function headlineChart(readme: string): string {
  const bars = barsOf(readme);
  const unit = BARS_WIDTH / Math.max(1, ...bars.map(({ ratio }) => ratio));
  const height = TOP + bars.length * ROW_HEIGHT;
  const etcdX = LABEL_WIDTH + Math.round(unit);
  const rows = bars.flatMap(({ workload, verdict, ratio }, row) => {
    const y = TOP + row * ROW_HEIGHT;
    const width = Math.round(ratio * unit);
    const color = ratio < 1 ? COLORS.worse : COLORS.better;
    return [
      `<text x="${LABEL_WIDTH - 10}" y="${y + 15}" text-anchor="end">${workload}</text>`,
      `<rect x="${LABEL_WIDTH}" y="${y}" width="${width}" height="20" rx="3" fill="${color}"/>`,
      `<text x="${Math.max(LABEL_WIDTH + width, etcdX) + 8}" y="${y + 15}" fill="${color}">${verdict}</text>`,
    ];
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" font-family="sans-serif" font-size="14" fill="${COLORS.text}">`,
    ...rows,
    `<text x="${etcdX}" y="16" text-anchor="middle">etcd 3.7.1</text>`,
    `<path d="M${etcdX} 24V${height - 4}" stroke="${COLORS.text}" stroke-width="2" stroke-dasharray="4 3"/>`,
    '</svg>\n',
  ].join('\n');
}
