package io.weir.flow;

import io.weir.model.DirectReturn;
import io.weir.model.Flow;
import io.weir.model.TranslatedSource;
import java.util.Optional;

/** Copies a flow record with one component changed. */
public final class FlowCopies {

    private FlowCopies() {}

    public static FlowRecord withSplice(FlowRecord flow, Optional<Flow.Splice> splice) {
        return new FlowRecord(
                flow.protocol(),
                flow.client(),
                flow.vip(),
                flow.target(),
                flow.proxy(),
                flow.ageMillis(),
                flow.idleMillis(),
                splice,
                flow.source(),
                flow.directReturn(),
                flow.closeFlags());
    }

    public static FlowRecord withSource(FlowRecord flow, Optional<TranslatedSource> source) {
        return new FlowRecord(
                flow.protocol(),
                flow.client(),
                flow.vip(),
                flow.target(),
                flow.proxy(),
                flow.ageMillis(),
                flow.idleMillis(),
                flow.splice(),
                source,
                flow.directReturn(),
                flow.closeFlags());
    }

    public static FlowRecord withDirectReturn(FlowRecord flow, Optional<DirectReturn> directReturn) {
        return new FlowRecord(
                flow.protocol(),
                flow.client(),
                flow.vip(),
                flow.target(),
                flow.proxy(),
                flow.ageMillis(),
                flow.idleMillis(),
                flow.splice(),
                flow.source(),
                directReturn,
                flow.closeFlags());
    }
}
