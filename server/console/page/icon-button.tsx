const ICONS = {
  add: 'M8 3v10M3 8h10',
  edit: 'M2.5 13.5l.8-3.3 7.7-7.7 2.5 2.5-7.7 7.7zM9.5 4l2.5 2.5',
  remove: 'M2.5 4.5h11M6 4.5v-2h4v2M4 4.5l.6 9h6.8l.6-9M6.7 7v4M9.3 7v4',
};

export function IconButton({ icon, label, press }: { icon: keyof typeof ICONS; label: string; press: () => void }) {
  return (
    <button type="button" class={`icon ${icon}`} aria-label={label} title={label} onClick={press}>
      <svg viewBox="0 0 16 16" aria-hidden="true">
        <path d={ICONS[icon]} />
      </svg>
    </button>
  );
}
