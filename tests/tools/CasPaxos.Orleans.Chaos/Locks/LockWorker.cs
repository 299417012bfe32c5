using System.Net;
using System.Text;
using CasPaxos.Coordination;
using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// A process that takes a lock and appends its token to a log. It never asks whether it has lost the lock.
/// </summary>
internal static class LockWorker
{
    public const string Command = "lock-worker";
    public const string Sleeper = "sleeper";
    public const string Lock = "contended";
    public const string FencedOut = "fenced out";

    public static readonly RegisterKey Log = new("tokens");
    public static readonly TimeSpan Duration = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Runs until it is killed. The sleeper ends after one turn, with 0 if it was refused and knows why.
    /// </summary>
    /// <param name="owner">Its name.</param>
    /// <param name="trigger">If this file exists, the worker deletes it, and stops itself between two writes.</param>
    /// <param name="gateways">The cluster.</param>
    public static async Task<int> RunAsync(string owner, string trigger, string[] gateways)
    {
        using var host = SiloClients.Build(
            SiloProcessCluster.ClusterId, Array.ConvertAll(gateways, IPEndPoint.Parse), static _ => { });
        await host.StartAsync();
        var registers = host.Services.GetRequiredService<IRegisterClient>();
        await using var locks = new Coordinator(registers, new() { Owner = owner, SessionDuration = Duration });
        while (true)
        {
            await using var handle = await locks.AcquireAsync(Lock);
            await WriteAsync(registers, handle.Token);
            if (File.Exists(trigger))
            {
                File.Delete(trigger);
                Processes.Signal(Environment.ProcessId, Processes.SigStop);
            }

            if (owner == Sleeper)
            {
                await Task.Delay(Timeout.Infinite, handle.Lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                var late = await Eventually.ReachedAsync(
                    () => WriteAsync(registers, handle.Token),
                    outcome => outcome is Outcome.Applied or Outcome.Refused);
                return late is Outcome.Refused && !await handle.ReleaseAsync() ? 0 : 1;
            }

            await Task.Delay(10);
            await WriteAsync(registers, handle.Token);
        }
    }

    private static async Task<Outcome> WriteAsync(IRegisterClient registers, FencingToken token)
    {
        var outcome = await registers.WithToken(token).AppendAsync(Log, Encoding.ASCII.GetBytes($"{token.Number} "));
        Console.Write(outcome is Outcome.Refused { Reason: RefusalReason.Fenced } ? $"{FencedOut}\n" : "");
        return outcome;
    }
}
