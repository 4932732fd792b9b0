namespace AkkaPaxos.StateMachine;

/// <summary>A state machine that can search its files for damage in the background, before a read needs the damaged part.</summary>
internal interface IScrubbable
{
    /// <summary>Verifies the next small part of the files, and starts over after the last. Called on the replica's thread.</summary>
    /// <exception cref="InvalidDataException">The files are damaged.</exception>
    /// <exception cref="IOException">The disk refused something.</exception>
    void ScrubStep();
}
