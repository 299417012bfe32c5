namespace CasPaxos.Registers;

/// <summary>A problem that an operator should look at.</summary>
/// <param name="Kind">The kind of problem.</param>
/// <param name="Key">The register where it was found.</param>
/// <param name="Problem">Human-readable description.</param>
internal sealed record RegisterAlarm(AlarmKind Kind, RegisterKey Key, string Problem);

/// <summary>Counts problems with stored values, and reports them at a limited rate.</summary>
internal sealed class Alarms(string hop, RegisterTelemetry telemetry, TimeProvider time)
{
    /// <summary>The shortest time between two reports of one kind. The metrics count every problem.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<(AlarmKind Kind, int Slot), long> _told = [];

    public Action<RegisterAlarm>? Raised { get; set; }

    public void Damaged(RegisterKey key, int slot)
    {
        telemetry.FoundDamaged(slot, hop);
        Raise(AlarmKind.DamagedValue, key, slot, DamageAt(slot));
    }

    public void Contradicted(RegisterKey key, Ballot ballot)
    {
        telemetry.FoundContradiction(hop);
        Raise(AlarmKind.Contradiction, key, slot: -1, $"Acceptors hold different records for ballot {ballot}.");
    }

    public static string DamageAt(int slot) => $"The value in replica {slot} fails its checksum.";

    private void Raise(AlarmKind kind, RegisterKey key, int slot, string problem)
    {
        if (Raised is not { } raised)
        {
            return;
        }

        lock (_gate)
        {
            if (_told.TryGetValue((kind, slot), out var reportedAt) && time.GetElapsedTime(reportedAt) < Pause)
            {
                return;
            }

            _told[(kind, slot)] = time.GetTimestamp();
        }

        raised(new RegisterAlarm(kind, key, problem));
    }
}
