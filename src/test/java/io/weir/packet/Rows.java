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
                        ReplyCacheRows.all(),
                        ClosingRows.all(),
                        FastCloseRows.all(),
                        FastReconnectRows.all(),
                        FullTableRows.all(),
                        UnavailableTargetRows.all(),
                        MidStreamRows.all(),
                        UnprovenReplyRows.all(),
                        ForwardRows.all(),
                        LinkLocalRows.all(),
                        UdpRows.all(),
                        PromotionRows.all(),
                        EndpointRows.all(),
                        TwoMastersRows.all(),
                        AnnouncedAddressRows.all(),
                        LateReplicaRows.all(),
                        SharedPortRows.all(),
                        DirectConnectionRows.all(),
                        RangeRows.all(),
                        RateLimitRows.all(),
                        FragmentRows.all(),
                        RefusalRows.all(),
                        GuardRows.all(),
                        RejectRows.all(),
                        IcmpRows.all(),
                        TargetSelectionRows.all(),
                        RecordRows.all(),
                        HelloRows.all(),
                        SniHandshakeRows.all(),
                        SniRefusalRows.all(),
                        HelloEdgeCaseRows.all(),
                        HelloTimeoutRows.all(),
                        SniTcpOptionRows.all(),
                        SpliceRows.all(),
                        SniPortReuseRows.all(),
                        ClockRows.all(),
                        FullNatRows.all(),
                        DirectReturnRows.all(),
                        SourcePortRows.all(),
                        ProxyProtocolRows.all(),
                        ProxyGuardRows.all(),
                        FastProxyHeaderRows.all(),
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
