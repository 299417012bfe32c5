using System.CommandLine;
using CasPaxos.Orleans.Chaos;
using CasPaxos.Orleans.Chaos.Deployments;
using CasPaxos.Orleans.Chaos.Operators;
using CasPaxos.Orleans.Chaos.Strain;
using CasPaxos.Orleans.Chaos.Transfers;
using CasPaxos.Orleans.Testing;

// Some campaigns start this program again, as their silos or workers.
if (ApplicationSilo.IsAskedFor(args))
{
    return await (MovingSilo.IsAskedFor ? MovingSilo.RunAsync() : MixedSilo.RunAsync(args));
}

if (args is [LockWorker.Command, var owner, var trigger, .. var gateways])
{
    return await LockWorker.RunAsync(owner, trigger, gateways);
}

var root = new RootCommand("Runs a campaign on real silos. The exit status is 1 if it finds a problem.")
{
    ChaosRun.CreateCommand(),
    MemberRun.CreateCommand(),
    OperatorCampaign.CreateCommand(),
    LockRun.CreateCommand(),
    EventCampaign.CreateCommand(),
    WeatherCommand.Create(),
    SoakRun.CreateCommand(),
    UpgradeRun.CreateCommand(),
    MoveRun.CreateCommand(),
    TransferCommand.Create(),
    BackupRun.CreateCommand(),
    StrainCampaign.CreateCommand(),
    DeploymentCampaign.CreateCommand(),
};
return await root.Parse(args).InvokeAsync();
