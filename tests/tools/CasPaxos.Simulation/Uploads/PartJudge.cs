using CasPaxos.Roots;
using CasPaxos.Simulation.Logs;

namespace CasPaxos.Simulation.Uploads;

/// <summary>The invariants of roots and parts (rules 34 to 36). It sees every change of every register.</summary>
internal sealed class PartJudge
{
    private readonly RegisterStore _store;
    private readonly Dictionary<RegisterKey, (ETag Shown, uint Checksum)> _latest = [];
    private readonly Dictionary<ETag, uint> _checksums = [];

    public PartJudge(RegisterStore store) => (_store = store).Changed += Take;

    public string? Violation { get; private set; }

    /// <summary>True while a restore writes a root, which may repeat a value under a new ETag.</summary>
    public bool IsRestoring { get; set; }

    public long Commits { get; private set; }

    public long Deletions { get; private set; }

    /// <summary>Returns the parts that a register names.</summary>
    public static IEnumerable<RegisterKey> PartsOf(RegisterKey key, Snapshot register) =>
        from range in Root.IsRoot(register.Payload.Span) ? Root.Decode(register.Payload).Named : []
        from number in Enumerable.Range(0, (int)(range.Last - range.First + 1))
        select PartKeys.Of(key, new(range.Id, range.First + number));

    public void Require(bool holds, string violation) => Violation ??= holds ? null : violation;

    public void TakeRead(Snapshot read) => Require(
        !read.Exists || _checksums.GetValueOrDefault(read.ETag) == ChecksumOf(read.Payload),
        "a read has returned other bytes than were written under its ETag");

    /// <summary>Checks the end, when all writers have stopped and the collector has had its time.</summary>
    public void RequireNoGarbage() => Require(
        !_store.Registers.Keys.Where(static key => PartKeys.Contains(key.Text)).Except(Named()).Any(),
        "a part that no root names has stayed for good");

    private static uint ChecksumOf(ReadOnlyMemory<byte> value) => Manifest.Of(default, 0, value.Span).Checksum;

    private IEnumerable<RegisterKey> Named() =>
        _latest.Keys.SelectMany(root => PartsOf(root, _store.Registers.GetValueOrDefault(root)));

    private void Take(RegisterKey key, Snapshot register)
    {
        if (key.Text.StartsWith('\0'))
        {
            Deletions += register.Exists ? 0 : 1;
            Require(register.Exists || !Named().Contains(key), "a part was deleted while its root named it");
            return;
        }

        Require(PartsOf(key, register).All(_store.Registers.ContainsKey), "a root names a part that does not exist");
        var stored = LargeValue.Open(register);
        var checksum = stored.Manifest?.Checksum ?? ChecksumOf(stored.Inline);
        var before = _latest.GetValueOrDefault(key);
        Require(
            IsRestoring || before.Shown == stored.ETag || before.Checksum != checksum || !stored.Exists
                || before.Shown.IsAbsent || (stored.Manifest is null && Root.IsRoot(register.Payload.Span)),
            "the ETag that writers see has changed, but the value has not");
        (_latest[key], _checksums[stored.ETag]) = ((stored.ETag, checksum), checksum);
        Commits += stored.Manifest is null ? 0 : 1;
    }
}
