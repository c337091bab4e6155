// Maps each reason code of the data path to [severity while its counter is rising, explanation with advice].
// The rows come from bpf/abi/reason.h. The build adds them to a copy of the template in src/main/templates.

export const REASONS = {
  // GENERATED ROWS
};
