using CasPaxos.Client;
using CasPaxos.Local;

WindowsConsole.Prepare();
ShellText.KeepsHidden = Console.IsOutputRedirected;
return args switch
{
    [Keeper.Flag, _, _, _, _, ..] => Keeper.Run(args),
    [Watchdog.Flag, var holder, var job] => Watchdog.Run(holder, job),
    _ => await CommandLineProgram.RunAsync(new Invocation(args)),
};
