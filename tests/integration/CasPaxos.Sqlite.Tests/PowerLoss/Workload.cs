using System.Text;
using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Slots;
using CasPaxos.Sqlite.Storage;
using CasPaxos.Testing.Acceptors;
using Microsoft.Win32.SafeHandles;
using static CasPaxos.Testing.Acceptors.AcceptorCalls;

namespace CasPaxos.Sqlite.Tests.PowerLoss;

/// <summary>
/// The process whose calls are recorded. It makes a store if there is none, and changes it in several openings. It
/// writes its requests and their answers into a file, so that they are in the trace in their true order.
/// </summary>
internal sealed class Workload(string root, SafeFileHandle answers)
{
    public const string AnswersFile = "answers";
    public const string Prefix = "power/";
    public const int Writers = 8;
    public const int KeysEach = 8;

    private const int TombstoneBytes = 10;

    /// <summary>The sizes of the values in each opening. After the third, the file shrinks.</summary>
    private static readonly int[][] Sizes =
    [
        [100, 300, 1_500, 9_000, TombstoneBytes],
        [200_000],
        [TombstoneBytes, 100],
        [100, 300, 1_500, 9_000, 40_000, TombstoneBytes],
    ];

    private long _clock;

    public static SqliteAcceptorOptions OptionsIn(string root) =>
        TestStores.OptionsFor(Path.Combine(root, "slot0", "registers.db"))
            with { LogBytesMax = 1 << 20, GenerationBytes = 30_000 };

    public static AcceptorCall AcceptOf(string key, long counter, int bytes)
    {
        var value = new byte[bytes];
        new Random(unchecked((int)counter)).NextBytes(value);
        (value[0], value[1]) = (1, (byte)(bytes == TombstoneBytes ? 2 : 1)); // The format and the kind of a record.
        return new(new RegisterKey(key), new AcceptorRequest.Accept(1, B(counter), value, default));
    }

    /// <summary>Makes the store, or finishes that.</summary>
    public static Task InitializeAsync(string root) => ClusterSlots.InitializeAsync(
        TestStores.Slots([OptionsIn(root)]), new(null, null, Resume: true, AllowSharedServer: true), default);

    /// <summary>Opens the store once, as the start of a node does.</summary>
    public static Task<SqliteAcceptor> OpenAsync(string root, bool isCold = false) => SharedStore.UseAsync(
        OptionsIn(root) with { IsCold = isCold },
        store => Task.FromResult(new SqliteAcceptor(
            OptionsIn(root), store.Identity.Configuration!, slot: 0, new SlotServers(sharingAllowed: true))));

    public static async Task RunAsync(string root, int openings, int changesEach)
    {
        using var answers = File.OpenHandle(Path.Combine(root, AnswersFile), FileMode.CreateNew, FileAccess.Write);
        var work = new Workload(root, answers);
        if (!File.Exists(OptionsIn(root).Path))
        {
            await InitializeAsync(root);
            work.Note(Answers.Initialized);
        }

        for (var opening = 0; opening < openings; opening++)
        {
            await work.LiveAsync(opening, changesEach);
        }
    }

    private async Task LiveAsync(int opening, int changesEach)
    {
        await using var acceptor = await OpenAsync(root, isCold: opening % 2 == 1);
        _clock += 2_000_000; // Above the ceiling of the last opening.
        var sizes = Sizes[opening % Sizes.Length];
        var changes = sizes.Length <= 2 ? KeysEach : changesEach;
        await Task.WhenAll(Enumerable.Range(0, Writers).Select(writer => Task.Run(async () =>
        {
            var random = new Random((opening * Writers) + writer);
            for (var i = 0; i < changes; i++)
            {
                var bytes = sizes[random.Next(sizes.Length)];
                await ChangeAsync(acceptor, writer, i, bytes, erases: bytes == TombstoneBytes && random.Next(2) == 0);
            }
        })));
        for (var look = 0; look < 3 && opening % Sizes.Length == 2; look++)
        {
            await acceptor.RunAsync(
                async store =>
                {
                    await store.Shrinker.LookAsync();
                    return true;
                },
                default);
        }
    }

    private async Task ChangeAsync(SqliteAcceptor acceptor, int writer, int number, int bytes, bool erases)
    {
        var (key, counter) = ($"{Prefix}{writer}/{number % KeysEach}", Interlocked.Add(ref _clock, 9_000));
        if (await acceptor.PrepareAsync($"{Prefix}{writer}", B(counter)) is AcceptorReply.Promised)
        {
            Note($"{Answers.Promised} {Prefix}{writer} {counter} 0");
        }

        Note($"{Answers.Sent} {key} {counter} {bytes}");
        if (await acceptor.AskAsync(AcceptOf(key, counter, bytes)) is not AcceptorReply.Accepted)
        {
            return; // The erasure of another writer has raised the floor.
        }

        Note($"{Answers.Confirmed} {key} {counter} {bytes}");
        if (erases)
        {
            Note($"{Answers.Sent} {key} 0 0");
            if (await acceptor.EraseAsync(key, B(counter), version: 1) is AcceptorReply.Erased)
            {
                Note($"{Answers.Confirmed} {key} 0 0");
            }
        }
    }

    private void Note(string text) => RandomAccess.Write(answers, Encoding.UTF8.GetBytes(text), 0);
}
