package io.weir.packet;

import java.util.List;
import java.util.stream.Stream;

/** Collects all cases of the table-driven packet tests, grouped by subject. */
final class Rows {

    private Rows() {}

    static List<Row> all() {
        return Stream.of(
                        HandshakeRows.all(),
                        FlowRows.all(),
                        FastPathRows.all(),
                        ClosingRows.all(),
                        GuestRows.all(),
                        LeavingRows.all(),
                        PickUpRows.all(),
                        ForwardRows.all(),
                        LinkRows.all(),
                        UdpRows.all(),
                        PromotionRows.all(),
                        EndpointRows.all(),
                        TwoMastersRows.all(),
                        LateReplicaRows.all(),
                        SharedPortRows.all(),
                        DirectRows.all(),
                        RangeRows.all(),
                        LimitRows.all(),
                        FragmentRows.all(),
                        RefusalRows.all(),
                        GuardRows.all(),
                        RejectRows.all(),
                        IcmpRows.all(),
                        ChoiceRows.all(),
                        RecordRows.all(),
                        HelloRows.all(),
                        BindingRows.all(),
                        HelloFormRows.all(),
                        HelloTimeoutRows.all(),
                        OfferRows.all(),
                        SpliceRows.all(),
                        ContestRows.all(),
                        ClockRows.all(),
                        FullNatRows.all(),
                        DirectReturnRows.all(),
                        SourcePortRows.all(),
                        ProxyProtocolRows.all(),
                        ProxyGuardRows.all(),
                        PoolRows.all(),
                        RetryRows.all(),
                        CrossFamilyRows.all(),
                        CrossFamilyHeaderRows.all(),
                        CrossFamilyIcmpRows.all(),
                        CrossFamilyFeatureRows.all(),
                        FragmentationRows.all(),
                        PerDatagramRows.all(),
                        PerDatagramFeatureRows.all())
                .flatMap(List::stream)
                .toList();
    }
}
