/** The button that unfolds a shortened list, and folds it again. @module */

interface ShowAllProps {
  readonly count: number;
  readonly showsAll: boolean;
  readonly onChange: (showsAll: boolean) => void;
}

export function ShowAllButton({ count, showsAll, onChange }: ShowAllProps) {
  return (
    <button type="button" class="button" onClick={() => onChange(!showsAll)}>
      {showsAll ? "Show fewer" : `Show all ${count}`}
    </button>
  );
}
