package io.weir.testing;

import io.weir.model.ControlPlane;
import io.weir.model.HealthCheck;
import io.weir.model.Settings;

/** Provides the default settings with health checks enabled. */
public final class SettingsWithHealthChecks {

    private SettingsWithHealthChecks() {}

    public static Settings of(HealthCheck check) {
        ControlPlane control = Settings.DEFAULT.control();
        return Settings.DEFAULT.withControl(new ControlPlane(
                new ControlPlane.HealthChecks(true, check, control.health().recoveryStep()),
                control.drains(),
                control.loadBalancing(),
                control.rateLimits(),
                control.metrics(),
                control.adminApi(),
                control.accessLog(),
                control.dnsCache(),
                control.circuitBreaker(),
                control.cluster(),
                control.vrrpNotifyFifo()));
    }
}
