using CasPaxos.Acceptors;
using Figures = CasPaxos.Registers.Slots.StoreFigures;

namespace CasPaxos.Grpc.Wire;

/// <summary>Converts the figures of a node's store to and from their message.</summary>
internal static class WireFigures
{
    public static StoreFigures ToWire(this Figures store)
    {
        var message = new StoreFigures
        {
            FileBytes = store.FileBytes,
            LogBytes = store.LogBytes,
            FreeBytes = store.FreeBytes,
            LastSyncMicroseconds = (long)store.LastSync.TotalMicroseconds,
            Mark = new OpeningMark(store.Opening, store.Mark).ToWire(),
            Warning = store.Warning ?? "",
            CatchesUp = store.CatchesUp,
            Zone = store.Zone ?? "",
            Silo = store.Silo ?? "",
            ReadWaitMicroseconds = (long)store.ReadWait.TotalMicroseconds,
        };
        if (store is { MemoryUsedBytes: { } used, MemoryFreeBytes: { } free })
        {
            (message.MemoryUsedBytes, message.MemoryFreeBytes) = (used, free);
        }

        if (store.CertificateExpiry is { } expiry)
        {
            message.CertificateExpiry = expiry.ToUnixTimeSeconds();
        }

        if (store.WholeAsOf is { } whole)
        {
            message.WholeAsOf = whole.ToUnixTimeMilliseconds();
        }

        if (store.Lacking is { } lacking)
        {
            message.Lacking = lacking;
        }

        return message;
    }

    public static Figures? ToFigures(this StoreFigures store) => store.Mark?.ToMark() is var (opening, number)
        ? new Figures(
            store.FileBytes,
            store.LogBytes,
            store.FreeBytes,
            TimeSpan.FromMicroseconds(store.LastSyncMicroseconds),
            opening,
            number)
        {
            Warning = store.Warning is "" ? null : store.Warning,
            MemoryUsedBytes = store.HasMemoryUsedBytes ? store.MemoryUsedBytes : null,
            MemoryFreeBytes = store.HasMemoryFreeBytes ? store.MemoryFreeBytes : null,
            CertificateExpiry = store.HasCertificateExpiry
                ? DateTimeOffset.FromUnixTimeSeconds(
                    Math.Clamp(store.CertificateExpiry, 0, DateTimeOffset.MaxValue.ToUnixTimeSeconds()))
                : null,
            CatchesUp = store.CatchesUp,
            WholeAsOf = store.HasWholeAsOf
                ? DateTimeOffset.FromUnixTimeMilliseconds(
                    Math.Clamp(store.WholeAsOf, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()))
                : null,
            Lacking = store.HasLacking ? store.Lacking : null,
            Zone = store.Zone is "" ? null : store.Zone,
            Silo = store.Silo is "" ? null : store.Silo,
            ReadWait = TimeSpan.FromMicroseconds(
                Math.Clamp(store.ReadWaitMicroseconds, 0, TimeSpan.MicrosecondsPerDay)),
        }
        : null;
}
