// SPDX-License-Identifier: Apache-2.0
package io.weir.testing;

import io.weir.model.IpAddress;
import io.weir.stats.Reason;
import io.weir.stats.diagnosis.ExplainQuery;
import io.weir.stats.diagnosis.Inspection;
import io.weir.stats.diagnosis.Prediction;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.logging.Filter;

/** A fake data path that has no listeners and always reports that a trace is already running. */
public final class FakeInspection implements Inspection {

    @Override
    public Prediction predict(ExplainQuery query, int interfaceIndex) {
        return new Prediction(
                Optional.empty(),
                Optional.empty(),
                Optional.of(Reason.NOT_SERVICE),
                Optional.empty(),
                Prediction.Choice.HASH,
                Map.of(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty());
    }

    @Override
    public OptionalInt interfaceTo(IpAddress address) {
        return OptionalInt.empty();
    }

    @Override
    public Optional<Trace> trace(Filter filter) {
        return Optional.empty();
    }
}
