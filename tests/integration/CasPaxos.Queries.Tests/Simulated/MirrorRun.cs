using System.Text;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Mirroring;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using Npgsql;

namespace CasPaxos.Queries.Tests.Simulated;

/// <summary>
/// A seed's changes and one mishap, after which the mirror is closed (rule Q12). The rule is partly in SQL, so the
/// server is real.
/// </summary>
internal sealed class MirrorRun(AdminCluster cluster, NpgsqlDataSource database, CancellationToken stop)
{
    public const int Mishaps = 6;

    private const string Theirs = "theirs";

    private readonly string _service = $"s{Guid.NewGuid():n}";
    private readonly Dictionary<string, string> _states = [];
    private int _writes;

    private enum Mishap
    {
        None,
        ForeignUpdate,
        ForeignDelete,
        SameRow,
        BinaryState,
        LateWrite,
    }

    /// <returns>The violation; null if there is none.</returns>
    public async Task<string?> RunAsync(int seed)
    {
        var (random, mishap) = (new Random(seed), (Mishap)(seed % Mishaps));
        await using var mirror = new Mirror(cluster, database, new(_service, ["grains"], false), takesOver: true);
        await PutAsync("ada");
        for (var step = random.Next(20); step >= 0; step--)
        {
            await (random.Next(3) == 0 ? DeleteAsync($"k{random.Next(4)}") : PutAsync($"k{random.Next(4)}"));
            if (step == 0 || random.Next(3) == 0)
            {
                await mirror.CatchUpAsync(static () => { }, stop);
            }
        }

        await CauseAsync(mishap);
        var isClosed = await TryCloseAsync(mirror, mishap);
        var rows = await QueryAsync(
            "SELECT convert_from(payloadbinary, 'UTF8') FROM orleansstorage WHERE serviceid = $1");
        return mishap == Mishap.ForeignUpdate && !rows.Contains(Theirs) ? "Another writer's row was replaced."
            : isClosed && !rows.Order().SequenceEqual(_states.Values.Order()) ? "The closed mirror is not whole."
            : isClosed != (mishap == Mishap.None) ? $"After the mishap {mishap}, closing gave {isClosed}."
            : null;
    }

    private async Task CauseAsync(Mishap mishap)
    {
        var row = $"serviceid = $1 AND payloadbinary = '{_states["ada"]}'";
        switch (mishap)
        {
            case Mishap.ForeignUpdate:
                await QueryAsync(
                    $"UPDATE orleansstorage SET payloadbinary = '{Theirs}', version = version + 1 WHERE {row}");
                await PutAsync("ada");
                break;
            case Mishap.ForeignDelete:
                await QueryAsync($"DELETE FROM orleansstorage WHERE {row}");
                break;
            case Mishap.SameRow:
                await PutAsync("ADA");
                break;
            case Mishap.BinaryState:
                await PutAsync("binary", shape: [1]);
                break;
        }
    }

    private async Task<bool> TryCloseAsync(Mirror mirror, Mishap mishap)
    {
        try
        {
            await mirror.CatchUpAsync(static () => { }, stop);
            if (mishap == Mishap.LateWrite)
            {
                await PutAsync("ada");
            }

            await mirror.CloseAsync(static _ => { }, stop);
            return true;
        }
        catch (AdminException)
        {
            return false;
        }
    }

    private RegisterKey KeyOf(string key) =>
        GrainStateKey.Of("grains", _service, GrainId.Create("order", key), "state").Register;

    private Task<Outcome> PutAsync(string key, byte[]? shape = null)
    {
        var payload = Encoding.UTF8.GetBytes(_states[key] = $"write {++_writes}");
        var record = new GrainStateRecord(Cleared: false, FullName: null, payload) { Shape = shape };
        return cluster.Client.PutAsync(KeyOf(key), record.Encode());
    }

    private Task<Outcome> DeleteAsync(string key)
    {
        _states.Remove(key);
        return cluster.Client.DeleteAsync(KeyOf(key));
    }

    private async Task<List<string>> QueryAsync(string sql)
    {
        await using var command = database.CreateCommand(sql);
        command.Parameters.AddWithValue(_service);
        await using var reader = await command.ExecuteReaderAsync(stop);
        return [.. reader.Cast<System.Data.IDataRecord>().Select(static row => row.GetString(0))];
    }
}
