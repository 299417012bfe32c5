using System.Diagnostics.Metrics;

namespace CasPaxos.Registers;

public static partial class Telemetry
{
    /// <summary>The former name of <see cref="FailedAttempts"/>. Both instruments count the same.</summary>
    [Obsolete("Use FailedAttempts.", DiagnosticId = "CASPAXOS001")]
    public const string Setbacks = FormerTelemetry.SetbacksName;

    /// <summary>A class of its own, because the parts of a class are initialised in no defined order.</summary>
    private static class FormerTelemetry
    {
        public const string SetbacksName = "caspaxos.setbacks";

        public static readonly Counter<long> Setbacks = Meter.CreateCounter<long>(SetbacksName);
    }
}
