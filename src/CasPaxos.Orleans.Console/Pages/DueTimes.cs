using CasPaxos.Orleans.Access;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Registers;

namespace CasPaxos.Orleans.Web.Pages;

/// <summary>Says when grain states are due, by the settings that the silos have stored.</summary>
internal sealed class DueTimes(RegisterClient registers, IReadOnlyList<ExpiryRecord> records)
{
    public bool HasAny => records.Count > 0;

    /// <summary>The clocks may be on a silent team, and the states on others must be shown all the same.</summary>
    public static async Task<DueTimes> ReadAsync(
        RegisterClient registers, IEnumerable<ReservedPrefix> storages, CancellationToken cancellationToken)
    {
        if (!storages.Any(static one => one.Expires))
        {
            return new(registers, []);
        }

        var reading = ExpiryRecords.ReadAsync(registers, cancellationToken);
        await ((Task)reading).WaitAsync(TimeSpan.FromSeconds(5), cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return new(registers, reading.IsCompletedSuccessfully ? (await reading).Storages : []);
    }

    /// <param name="register">A register with its value.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>Null if it does not expire.</returns>
    public async Task<string?> DescribeAsync(ListedRegister register, CancellationToken cancellationToken)
    {
        try
        {
            var state = HasAny ? await ScannedState.ReadAsync(registers, register, cancellationToken) : null;
            var now = registers.Time.GetUtcNow();
            return records.Select(record => state?.FindTimeLeft(record) is not { } left ? null
                    : record.FindRest(now) is null ? $"{now + left:u}"
                    : $"not while expiry is suspended, and then after {left:d\\.hh\\:mm\\:ss}")
                .FirstOrDefault(static text => text is not null);
        }
        catch (InvalidDataException)
        {
            return null; // A sweep cannot read it either.
        }
    }
}
