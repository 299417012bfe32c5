using CasPaxos.Simulation;

// The property tests among the scripts write to the console.
var output = Console.Out;
Console.SetOut(TextWriter.Null);
return SimulationCommand.Create().Parse(args).Invoke(new() { Output = output });
