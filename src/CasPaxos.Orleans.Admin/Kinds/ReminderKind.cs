using CasPaxos.Registers.Maintenance;

namespace CasPaxos.Orleans.Storage;

/// <summary>Reminders. Their keys are ordered by the hash of the grain, so a type has no prefix of its own.</summary>
internal sealed class ReminderKind() : GrainKind("reminders", ReservedKeys.Reminders)
{
    public override string Describe(string name) => $"reminder {name}";

    public override GrainOwner? FindOwner(string key, ReadOnlyMemory<byte> value) =>
        ReminderKeys.TryParse(key, () => value.IsEmpty ? null : Documents.Read<Reminder>(value.Span).Grain, out var one)
            ? new(one.Service, one.Grain, this, one.Name)
            : null;

    public override bool MayBeOf(GrainKeys grain, string key) => GrainKeys.IsDirectlyIn(key, grain.Reminders);

    public override IEnumerable<KeyPlace> ListPlaces(GrainKeys grain, string storage) => [new(grain.Reminders)];

    public override IEnumerable<string> ListPrefixes(StoredService service, GrainType type) => [PrefixOf(service.Id)];

    public override IEnumerable<string> ListTypeFolders(StoredService service) => [];

    private sealed record Reminder(string Grain);
}
