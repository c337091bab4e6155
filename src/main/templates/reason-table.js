// For each reason code of the data path: [its severity while the counter is rising, an explanation with advice].
// The build generates the rows from bpf/abi/reason.h, and inserts them into src/main/templates/reason-table.js.

export const REASONS = {
  // GENERATED ROWS
};
